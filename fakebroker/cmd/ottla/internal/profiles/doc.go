// Package profiles implements 'ottla profiles'. Package cli stores the profiles, because every command reads them.
package profiles
