package api

import (
	"fmt"
	"strings"

	"turnout/raftstore/link"
)

// GivenLinks describes the existing links that an edit gives to a partner.
type GivenLinks struct {
	Partner  string   `json:"partner"`
	Links    int      `json:"links"`
	Examples []string `json:"examples"` // the first few, as SLUG or HOST/SLUG
}

// maxExamples is the maximum length of [GivenLinks.Examples].
const maxExamples = 5

// Add counts a link.
func (g *GivenLinks) Add(domain, slug string) {
	g.Links++
	if len(g.Examples) == maxExamples {
		return
	}
	if domain != link.AnyDomain {
		slug = domain + "/" + slug
	}
	g.Examples = append(g.Examples, slug)
}

// Names lists the examples, and says how many other links there are.
func (g *GivenLinks) Names() string {
	text := strings.Join(g.Examples, ", ")
	if more := g.Links - len(g.Examples); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// Notice returns a sentence that suits both a result and a dry run.
func (g *GivenLinks) Notice() string {
	if g.Links == 1 {
		return fmt.Sprintf("this gives an existing link to the partner %s, who then earns on its sales: %s", g.Partner, g.Names())
	}
	return fmt.Sprintf("this gives %d existing links to the partner %s, who then earns on their sales: %s", g.Links, g.Partner, g.Names())
}
