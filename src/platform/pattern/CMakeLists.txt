add_module(pattern DEPS base PRIVATE_LIBS dep::re2)
