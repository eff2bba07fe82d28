package s3client

import "fmt"

// ParseFolders returns the common prefixes on a page of a list. As for ParseList, the document must come from
// Client.Query, and the query must not have URLEncoded set.
func ParseFolders(document string) (folders []string, err error) {
	for {
		entry, after, ok := element(document, "CommonPrefixes")
		if !ok {
			return folders, nil
		}
		document = after
		prefix, _, hasPrefix := element(entry, "Prefix")
		name, valid := unescape(prefix)
		if !hasPrefix || !valid {
			return nil, fmt.Errorf("%w: a common prefix %.200q", errDocument, entry)
		}
		folders = append(folders, name)
	}
}
