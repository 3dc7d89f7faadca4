add_module(io DEPS base rt PRIVATE_LIBS dep::ssl dep::uring Threads::Threads OWN_FUZZERS)
# Whoever links io has this allocator. A sanitizer brings its own.
if(NOT MOLDAU_SANITIZE)
  target_link_libraries(io PRIVATE dep::tcmalloc)
  target_compile_definitions(io PRIVATE MOLDAU_TCMALLOC)
endif()
