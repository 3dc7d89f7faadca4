// The settings of delegation tokens. Values; any loop.
#pragma once

#include "base/secret.h"
#include "base/time.h"

namespace moldau::config {

struct TokenSettings {
  base::Secret secret;  // empty if delegation tokens are off
  base::Milliseconds64 lifetime_max{0};
  base::Milliseconds64 renewal{0};
  base::Milliseconds64 sweep_interval{0};
};

}  // namespace moldau::config
