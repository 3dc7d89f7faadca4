add_module(erasure DEPS base wire)
