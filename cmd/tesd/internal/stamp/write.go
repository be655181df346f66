package stamp

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
)

// suffix is for the names of new files until they replace the old ones.
const suffix = ".tesd-stamp"

// changed returns the files whose versions are out of date.
func (c *checkout) changed() []*file {
	return slices.DeleteFunc(slices.Clone(c.files), func(f *file) bool { return bytes.Equal(f.old, f.new) })
}

// writeNew writes a new file next to each one that has changed.
func (c *checkout) writeNew() error {
	var faults []error
	for _, f := range c.changed() {
		faults = append(faults, c.checkWritable(f))
	}
	if err := errors.Join(faults...); err != nil {
		return err
	}
	for _, f := range c.changed() {
		if err := c.writeNext(f, f.new); err != nil {
			return err
		}
	}
	return nil
}

// replace gives the new files the names of the old ones.
func (c *checkout) replace() error {
	changed := c.changed()
	for i, f := range changed {
		if err := c.root.Rename(f.name+suffix, f.name); err != nil {
			if fault := c.putBack(changed[:i]); fault != nil {
				return errors.Join(err, fault)
			}
			return fmt.Errorf("all files have their old content again\n%w", err)
		}
	}
	return nil
}

// removeNew removes the new files that have not replaced an old one.
func (c *checkout) removeNew() {
	for _, f := range c.files {
		c.root.Remove(f.name + suffix)
	}
}

// checkWritable returns an error if a file is read-only. Its directory may still let us replace it.
func (c *checkout) checkWritable(f *file) error {
	if f.info.Mode()&0o222 == 0 { // root could open it
		return fmt.Errorf("%s is read-only", f.name)
	}
	w, err := c.root.OpenFile(f.name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return w.Close()
}

// writeNext writes the file that is to replace f, with the same mode and owner.
func (c *checkout) writeNext(f *file, content []byte) error {
	c.root.Remove(f.name + suffix) // is there if a run was killed
	w, err := c.root.OpenFile(f.name+suffix, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = w.Write(content)
	keepOwner(w, f.info)
	return errors.Join(err, w.Chmod(f.info.Mode()), w.Sync(), w.Close())
}

// putBack gives files their old content again.
func (c *checkout) putBack(files []*file) error {
	var faults []error
	for _, f := range files {
		err := c.writeNext(f, f.old)
		if err == nil {
			err = c.root.Rename(f.name+suffix, f.name)
		}
		if err != nil {
			faults = append(faults, fmt.Errorf("%s has changed, and its old content cannot be put back: %w", f.name, err))
		}
	}
	return errors.Join(faults...)
}
