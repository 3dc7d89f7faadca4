# Parsing the headers of the layers below is up to half the time of a unit. In the release, the
# modules that include most of a set of headers therefore get it precompiled (decision 7).
if(NOT CMAKE_BUILD_TYPE STREQUAL "RelWithDebInfo" OR NOT MOLDAU_UNITY OR NOT MOLDAU_PCH)
  return()
endif()

# share_headers(<name> HEADERS headers... USERS modules...)
function(share_headers name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "HEADERS;USERS")
  add_pch(${name} HEADERS ${arg_HEADERS})
  target_link_libraries(${name} PRIVATE wire) # It generates some of the headers.
  foreach(module IN LISTS arg_USERS)
    if(TARGET ${module})
      use_pch(${module} ${name})
    endif()
  endforeach()
endfunction()

share_headers(protocol_pch
  HEADERS <base/result.h> <client/cluster.h> <config/broker_config.h> <config/topic_config.h>
          <metadata/image.h> <record/batch.h> <rt/scope.h> <rt/sleep.h> <wire/fetch_request.h>
          <wire/fetch_response.h>
  USERS client server peers tunnel quorum controller controller_server replication coord
        coordinator membership link_state links http metrics web survey intake sql edge)
share_headers(broker_pch
  HEADERS <apis/api.h> <apis/broker_services.h> <client/cluster.h>
  USERS apis audit fork gateway key_lookup linker share_leader node sim)
