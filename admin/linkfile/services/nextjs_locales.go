package services

import (
	"regexp"
	"slices"
	"strings"

	"turnout/raftstore/link"
)

// A locale holds what Next.js puts before a source, and before a destination that is a path. The zero
// value stands for the paths without a locale.
type locale struct{ sourcePrefix, targetPrefix string }

// maxLocales is the number of locales that Next.js supports.
const maxLocales = 100

var localeName = regexp.MustCompile(`^[\w-]+$`)

// loadLocales sets d.locales from the i18n property of a script, given the indexes of the tokens
// with that name. If the locales can't be applied to list, it only adds a notice.
func (d *routeDecoder) loadLocales(tokens []scriptToken, mentions []int, list *scriptValue) {
	if len(mentions) == 0 {
		return
	}
	at := mentions[len(mentions)-1]
	p := scriptParser{tokens: tokens, pos: at + 1}
	var config *scriptValue
	if len(mentions) == 1 && p.accept(":") {
		if v, err := p.parseValue(0); err == nil && p.endsExpression() {
			config = v
		}
	}
	locales := parseLocales(config)
	if locales == nil || d.Opts.Prefix != "" || !canRepeat(list, locales) {
		noteSetting(d.Text, tokens[at].line, "i18n")
		return
	}
	d.locales = locales
	if !config.get("localeDetection").isWord("false") {
		d.Text.Note(tokens[at].line, "", "visitors of / aren't sent to the locale of their language; for that, give its link rules on language")
	}
}

// parseLocales returns the locales of an i18n property. It returns nil if they are computed, are
// invalid or have their own domains.
func parseLocales(config *scriptValue) (locales []locale) {
	if config == nil || !config.isLiteral() || config.get("domains") != nil {
		return nil
	}
	names, defaultName := config.get("locales"), config.get("defaultLocale").string()
	if names == nil || len(names.items) > maxLocales || defaultName == "" {
		return nil
	}
	for _, v := range names.items {
		switch name := v.string(); {
		case !localeName.MatchString(name):
			return nil
		case name == defaultName:
			locales = append(locales, locale{sourcePrefix: "/" + name})
		default:
			locales = append(locales, locale{sourcePrefix: "/" + name, targetPrefix: "/" + name})
		}
	}
	return locales
}

// canRepeat reports whether repeating each entry of list for each locale gives the results of Next.js.
// That requires that no source can match a locale itself, and that the patterns fit into one domain.
func canRepeat(list *scriptValue, locales []locale) bool {
	const patternChars = ":({"
	patterns := 0
	for _, v := range list.items {
		source := v.get("source").string()
		first, _, _ := strings.Cut(strings.TrimPrefix(source, "/"), "/")
		isLocale := slices.ContainsFunc(locales, func(l locale) bool { return strings.EqualFold(l.sourcePrefix, "/"+first) })
		if isLocale || strings.ContainsAny(first, patternChars) || v.get("locale") != nil {
			return false
		}
		if strings.ContainsAny(source, patternChars) {
			patterns += 2 // with and without an optional part
		}
	}
	return patterns*(len(locales)+1) <= link.MaxRegexPerHost
}
