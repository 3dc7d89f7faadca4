add_module(logstate DEPS base wire record)
