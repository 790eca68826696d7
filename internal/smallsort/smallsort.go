// Package smallsort sorts slices where the size of the code matters more than its speed.
//
// The compiler copies the sorting code of package slices for each element type, which adds 20 to 40 kB to
// the binary for a large struct.
package smallsort

import "sort"

// Stable is like [slices.SortStableFunc].
func Stable[E any](s []E, compare func(a, b E) int) {
	sort.SliceStable(s, func(i, j int) bool { return compare(s[i], s[j]) < 0 })
}
