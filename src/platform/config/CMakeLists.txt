add_module(config DEPS base PRIVATE_LIBS dep::re2)
