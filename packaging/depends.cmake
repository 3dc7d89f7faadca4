# cpack reads this when the binary exists. The package demands the glibc of its newest symbol.
execute_process(COMMAND ${CMAKE_COMMAND} -E env LC_ALL=C
                        readelf --dynamic --version-info ${CPACK_MOLDAU_BINARY}
                OUTPUT_VARIABLE elf COMMAND_ERROR_IS_FATAL ANY)
if(elf MATCHES "libstdc\\+\\+\\.so")
  message(FATAL_ERROR "${CPACK_MOLDAU_BINARY} needs shared libraries, because this system lacks "
                      "static ones. Make the package on Debian 12 or 13.")
endif()
string(REGEX MATCHALL "GLIBC_[0-9.]+" versions "${elf}")
list(TRANSFORM versions REPLACE "GLIBC_" "")
list(SORT versions COMPARE NATURAL)
list(GET versions -1 newest)
set(CPACK_DEBIAN_PACKAGE_DEPENDS "libc6 (>= ${newest}), passwd, init-system-helpers")
