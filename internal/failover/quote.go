package failover

import (
	"errors"
	"strings"
)

// TopicQuotes is the relayed call for the Quotes of a supervisor. Like all relayed calls, it is for root alone.
const TopicQuotes = "quotes"

// Quotes has words of a service that explain a failure, such as its last log line, by the text of that failure. They
// may have a password, so they are no part of any report, and reach neither status, the web page nor a broker.
type Quotes map[string]string

// Into returns a text in which each failure is followed by its quote.
func (q Quotes) Into(text string) string {
	var pairs []string
	for failure, quote := range q {
		pairs = append(pairs, failure, failure+": "+quote)
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

// QuotedError is a failure whose text leaves its quote out.
type QuotedError struct{ Failure, Quote string }

func (e QuotedError) Error() string { return e.Failure }

// Reveal returns the text of an error with its quote, for root.
func Reveal(err error) string {
	if e, ok := errors.AsType[QuotedError](err); ok && e.Quote != "" {
		return Quotes{e.Failure: e.Quote}.Into(err.Error())
	}
	return err.Error()
}
