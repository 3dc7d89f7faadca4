// What a Net can do in addition if it keeps the addresses of names for a time without a name
// server: ask for it with dynamic_cast.
#pragma once

#include <string>

namespace moldau::rt {

class NameCache {
 public:
  // Begins a lookup, unless one is under way or the host is an address. Nobody waits for it.
  virtual void refresh_name(const std::string& host) = 0;

 protected:
  ~NameCache() = default;
};

}  // namespace moldau::rt
