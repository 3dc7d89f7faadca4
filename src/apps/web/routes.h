// The routes of the web console: its pages, and the JSON API that they use (openapi.json). They ask
// the cluster as the caller, with Kafka's requests, so the caller's ACLs decide what is shown. They
// hold nothing but sessions until somebody looks. Loop 0.
#pragma once

#include <cstdint>
#include <string>

#include "metrics/console.h"
#include "rt/loop.h"

namespace moldau::web {

struct WebOptions {
  std::int32_t node_id = -1;
  std::string version;
  std::string bootstrap;  // for the commands that pages show; its host may be empty
  bool write = false;     // moldau.console.write
};

void add_routes(console::Console& console, rt::Loop& loop, WebOptions options);

}  // namespace moldau::web
