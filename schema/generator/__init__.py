"""Turns the schemas of messages and of tagged fields into C++."""
