// GET /v1/topics/{topic}/keys/{key}: the value of a key, from any node.
#pragma once

#include "metrics/console.h"

namespace moldau::cmd {

void add_key_route(console::Console& console);

}  // namespace moldau::cmd
