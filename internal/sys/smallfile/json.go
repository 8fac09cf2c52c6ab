package smallfile

import "encoding/json"

// ReadJSON decodes a regular file of at most limit bytes into value.
func ReadJSON(path string, limit int64, value any) error {
	text, err := Read(path, limit)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, value)
}
