"""What the test groups share. README.md lists the modules."""
