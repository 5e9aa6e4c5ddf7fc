// Package complete implements shell completion. The script of a shell only calls 'ottla __complete SHELL LINE', and
// offers the lines that it prints. The candidates come from kong's model, so a new flag needs no change here.
package complete
