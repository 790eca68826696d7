package linklist

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

// maxCountedTags limits the number of different tags that [Tags] keeps in memory.
const maxCountedTags = 100_000

// Tags returns up to limit tags that contain text, ignoring case, with the most used first. It counts
// only the links and tags that binding allows.
func Tags(ctx context.Context, store Store, binding *raftstore.LinkBinding, text string, limit int) (api.TagList, error) {
	list := api.TagList{Tags: []api.TagCount{}}
	text = strings.ToLower(text)
	indexes := map[string]int{} // into list.Tags
	err := store.Scan(ctx, raftstore.ListQuery{Bound: binding}, func(o *link.Outline) error {
		for _, b := range o.Tags {
			switch i, known := indexes[string(b)]; {
			case known:
				list.Tags[i].Links++
			case !strings.Contains(strings.ToLower(string(b)), text):
			case len(indexes) == maxCountedTags:
				list.Truncated = true
			default:
				tag := string(b)
				indexes[tag] = len(list.Tags)
				list.Tags = append(list.Tags, api.TagCount{Tag: tag, Links: 1})
			}
		}
		return nil
	})
	slices.SortFunc(list.Tags, func(a, b api.TagCount) int { return cmp.Or(cmp.Compare(b.Links, a.Links), cmp.Compare(a.Tag, b.Tag)) })
	if len(list.Tags) > limit {
		list.Tags, list.Truncated = list.Tags[:limit], true
	}
	return list, err
}
