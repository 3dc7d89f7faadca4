add_module(metadata DEPS base config wire record)
