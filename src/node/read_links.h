// How the links into this cluster stand, as far as one broker knows without asking another: a
// scrape must not wait for a broker that hangs. Loop 0.
#pragma once

#include <vector>

#include "node/admin.h"
#include "rt/task.h"

namespace moldau::broker {

class Broker;

// By name; each link of the cluster, also one of which this broker leads no partition.
rt::Task<std::vector<LinkSnapshot>> read_links(Broker* broker);

}  // namespace moldau::broker
