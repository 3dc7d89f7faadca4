add_module(config DEPS base pattern)
