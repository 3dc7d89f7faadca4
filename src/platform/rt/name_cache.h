// An optional interface of a Net that caches the addresses of host names for times when the name
// server is down. Get it from the Net with dynamic_cast.
#pragma once

#include <string>

namespace moldau::rt {

class NameCache {
 public:
  // Starts a lookup in the background, unless one is under way or `host` is an IP address.
  virtual void refresh_name(const std::string& host) = 0;

 protected:
  ~NameCache() = default;
};

}  // namespace moldau::rt
