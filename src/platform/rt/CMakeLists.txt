add_module(rt DEPS base)
