add_module(record DEPS base PRIVATE_LIBS dep::zstd dep::lz4 dep::snappy dep::z)
