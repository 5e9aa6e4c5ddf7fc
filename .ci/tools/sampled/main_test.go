package main

import (
	"slices"
	"testing"
)

func TestATestIsSampledIfAnyPathLeadsToEffort(t *testing.T) {
	u := users{}
	for name, text := range map[string]string{
		"tests_test.go": `package p
			func TestDirectly(t *T)  { wiretest.Effort[int](t, 1, 2) }
			func TestByMethod(t *T)  { newFlood(t).pour() }
			func TestByTable(t *T)   { cases["large"](t) }
			func TestByCases(t *T)   { wiretest.QuickCases(t, table, "small") }
			func TestLong(t *T)      { wiretest.LongTest(t) }
			func TestAlwaysWhole(t *T) { newFlood(t); _ = wiretest.Seeds(t, 3) }`,
		"help_test.go": `package p
			var cases = map[string]func(*T) int{"large": size}
			var _ = size
			func newFlood(t *T) *flood { return &flood{t} }
			func (f *flood) pour()     { size(f.t) }
			func size(t *T) int        { return wiretest.Effort(t, 1, 2) }`,
		"tagged_test.go": "//go:build explore || examples\n\npackage p\nfunc FuzzTagged(f *F) {}",
	} {
		if err := u.add(name, []byte(text)); err != nil {
			t.Fatal(err)
		}
	}

	want := []string{"FuzzTagged", "TestByCases", "TestByMethod", "TestByTable", "TestDirectly", "TestLong"}
	if got := u.sampledTests(); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
