add_module(logformat DEPS base pattern PRIVATE_LIBS dep::protobuf)
