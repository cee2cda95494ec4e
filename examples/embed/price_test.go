package main

import (
	"testing"

	"github.com/alecthomas/assert/v2"
)

func TestParsePrice(t *testing.T) {
	for want, texts := range map[string][]string{
		"€18.00":   {"18", "18.00", "18,00", "18.0", "18.", "18,-", "018", " 18 ", "€18", "€ 18", "18€", "18 Euro", "18 euros", "EUR 18"},
		"€19.50":   {"19.50", "19,50", "19.5", "€19.50", "19,50\u00a0€"},
		"€0.05":    {"0.05", ",05"},
		"€9999.99": {"9999.99"},
	} {
		for _, text := range texts {
			got, isValid := parsePrice(text)
			assert.True(t, isValid, "%q", text)
			assert.Equal(t, want, got, "%q", text)
		}
	}

	for _, text := range []string{"", "€", ".", "0", "0.00", "-5", "10000", "1.000", "1,000", "19 50", "1e3", "$18", "20. Accepted"} {
		_, isValid := parsePrice(text)
		assert.False(t, isValid, "%q", text)
	}
}
