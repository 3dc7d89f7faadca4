add_module(link_state DEPS base config wire record metadata)
