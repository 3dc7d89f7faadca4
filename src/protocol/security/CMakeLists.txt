add_module(security DEPS base pattern wire PRIVATE_LIBS dep::boost_url dep::crypto dep::re2)
