add_module(io DEPS base rt PRIVATE_LIBS dep::ssl dep::uring Threads::Threads OWN_FUZZERS)
# Whoever links io has this allocator. A sanitizer brings its own.
if(NOT MOLDAU_SANITIZE)
  target_link_libraries(io PRIVATE dep::tcmalloc)
  target_compile_definitions(io PRIVATE MOLDAU_TCMALLOC)
endif()
add_fuzzer(io_key_store_fuzz
  SOURCES internal/key_store_fuzz.cc internal/key_store.cc internal/key_store_jks.cc
    internal/key_store_pkcs12.cc internal/key_cipher.cc internal/key_chain.cc
    internal/certificate.cc
  DEPS rt base)
target_link_libraries(io_key_store_fuzz PRIVATE dep::crypto)
