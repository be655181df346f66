package textfile

import "github.com/tesd/tesd/internal/text/pemfile"

// ReadPEM reads a file of certificates or keys, and applies [pemfile.Separate].
func ReadPEM(path string) ([]byte, error) {
	text, err := ReadInput(path)
	return pemfile.Separate(text), err
}
