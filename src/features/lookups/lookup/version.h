// Version is one record of a key, as a lookup yields it. A value; any loop.
#pragma once

#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"

namespace moldau::lookup {

struct Version {
  struct Header {
    base::SharedBytes key;
    std::optional<base::SharedBytes> value;
  };

  base::Offset offset{-1};
  base::Timestamp timestamp{-1};
  std::optional<base::SharedBytes> value = std::nullopt;  // nothing: a tombstone
  std::vector<Header> headers = {};
};

}  // namespace moldau::lookup
