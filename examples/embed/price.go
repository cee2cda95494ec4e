package main

import (
	"fmt"
	"regexp"
	"strconv"
)

// pricePattern matches a price as people type it, such as "18", "19.50", "19,5",
// "18,-" or "€ 18". It rejects "1.000", which is one euro in some countries, and
// a thousand in others.
var pricePattern = regexp.MustCompile(`(?i)^` + currency + `(\d{0,4})(?:[.,](?:(\d{0,2})|[-–]))?` + currency + `$`)

// currency matches an optional name of the euro, and the spaces around it.
const currency = `[\s\pZ]*(?:€|eur|euros?)?[\s\pZ]*`

// parsePrice returns a price above zero in the shop's form, such as "€19.50".
func parsePrice(text string) (price string, isValid bool) {
	match := pricePattern.FindStringSubmatch(text)
	if match == nil {
		return "", false
	}

	decimals := (match[2] + "00")[:2]
	cents, _ := strconv.Atoi(match[1] + decimals) // cannot fail for six digits
	return fmt.Sprintf("€%d.%s", cents/100, decimals), cents > 0
}
