// What Boost calls where it would throw: we compile without exceptions (decision 20). Its
// interfaces are used with error codes, so whatever arrives here is a bug or the end of memory.
#include <exception>

#include <boost/throw_exception.hpp>

#include "base/assert.h"

namespace boost {

void throw_exception(const std::exception& failure) {
  moldau::base::assertion_failed(failure.what(), __FILE__, __LINE__);
}

void throw_exception(const std::exception& failure, const source_location& place) {
  moldau::base::assertion_failed(failure.what(), place.file_name(), static_cast<int>(place.line()));
}

}  // namespace boost
