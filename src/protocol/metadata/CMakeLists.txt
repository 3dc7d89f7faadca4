add_module(metadata DEPS base wire record)
