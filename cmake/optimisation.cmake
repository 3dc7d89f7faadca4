# The release optimises lightly where no record passes, which more than halves the optimiser's time
# (decision 7). A module that is not named at the end of this file is optimised in full.
if(NOT CMAKE_BUILD_TYPE STREQUAL "RelWithDebInfo" OR NOT MOLDAU_UNITY)
  return()
endif()

# Not -O0: that needs a precompiled header of its own, and runs ten times as long.
set(LIGHT_OPTIONS -O1 -mllvm=-inline-threshold=10 -mllvm=-inlinehint-threshold=10)
get_property(optimised_modules GLOBAL PROPERTY MOLDAU_MODULES)

# optimise_lightly(targets...): a feature whose folder was deleted is left out.
function(optimise_lightly)
  foreach(target IN LISTS ARGN)
    if(TARGET ${target})
      target_compile_options(${target} PRIVATE ${LIGHT_OPTIONS})
    endif()
  endforeach()
  list(REMOVE_ITEM optimised_modules ${ARGN})
  return(PROPAGATE optimised_modules)
endfunction()

# optimise_only(<target> patterns...): a pattern is a regular expression for the end of a path,
# without ".cc". The other files of the target's unity build move into light units.
function(optimise_only target)
  get_target_property(sources ${target} SOURCES)
  list(FILTER sources INCLUDE REGEX "\\.cc$")
  foreach(pattern IN LISTS ARGN)
    set(before "${sources}")
    list(FILTER sources EXCLUDE REGEX "/${pattern}\\.cc$")
    if(sources STREQUAL before)
      message(FATAL_ERROR "${target} has no file ${pattern}.cc: name the file that took its place")
    endif()
  endforeach()
  set(light "")
  foreach(file IN LISTS sources)
    get_source_file_property(is_apart ${file} TARGET_DIRECTORY ${target} SKIP_UNITY_BUILD_INCLUSION)
    if(NOT is_apart)
      list(APPEND light ${file})
    endif()
  endforeach()
  get_target_property(batch_size ${target} UNITY_BUILD_BATCH_SIZE)
  get_target_property(folder ${target} BINARY_DIR)
  set(index 0)
  while(light)
    list(SUBLIST light 0 ${batch_size} batch)
    list(REMOVE_ITEM light ${batch})
    compile_apart(${target} light_${index} ${batch})
    set_property(SOURCE ${folder}/light_${index}.cc TARGET_DIRECTORY ${target}
                 PROPERTY COMPILE_OPTIONS ${LIGHT_OPTIONS})
    math(EXPR index "${index} + 1")
  endwhile()
endfunction()

optimise_lightly(config raft quorum controller controller_server membership fork audit node metrics
                 survey)
optimise_only(wire "(produce|fetch|metadata|offset_commit)_(request|response)"
              "(request|response)_header" "offset_commit_(key|value)" partition_record aborted_txn)
optimise_only(client channel cluster partitioner "producer[a-z_]*" "consumer[a-z_]*")
optimise_only(apis "records/[a-z_]+" "(api|api_context|serve|served_apis)" activity metadata
              on_partition standard_authorizer txn_verifier)
optimise_only(linker puller)
optimise_only(web record_scan)
optimise_only(sim "[a-z_]*ledger" "workload[a-z_]*" keyed_load replica_watch)
optimise_only(moldau bench_load "(produce|consume)_run" "record_[a-z]+" line_input output_stream
              "log_(lines|search)" dump_batches result_text text_escape)

# Of a template that several units instantiate, the linker keeps the first copy. The optimised
# objects therefore stand before the archives, which then contribute only their light units.
foreach(module IN LISTS optimised_modules)
  target_link_libraries(moldau PRIVATE ${module})
  target_link_options(moldau PRIVATE "$<FILTER:$<TARGET_OBJECTS:${module}>,EXCLUDE,/light_[0-9]+>")
endforeach()
