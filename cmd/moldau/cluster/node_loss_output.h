// Tells people and programs whether a cluster could lose a node, a rack or a region.
#pragma once

#include <boost/json.hpp>

#include "survey/node_loss.h"
#include "survey/rack_verdict.h"

namespace moldau::cmd {

// Prints nothing when there is no risk and everything was seen.
void print_node_loss(const survey::NodeLoss& loss);
void add_node_loss(const survey::NodeLoss& loss, boost::json::object& document);

// Prints nothing for a cluster without racks.
void print_rack_loss(const survey::RackVerdict& verdict);
void add_rack_loss(const survey::RackVerdict& verdict, boost::json::object& document);

}  // namespace moldau::cmd
