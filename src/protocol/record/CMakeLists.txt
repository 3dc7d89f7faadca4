add_module(record DEPS base PRIVATE_LIBS dep::zstd dep::lz4 dep::xxhash dep::snappy dep::z)
