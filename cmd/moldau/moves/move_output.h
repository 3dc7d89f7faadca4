// Plans and ongoing moves as tables and as JSON.
#pragma once

#include <cstddef>
#include <vector>

#include <boost/json.hpp>

#include "cmd/moldau/moves/cluster_placement.h"
#include "cmd/moldau/moves/move_progress.h"

namespace moldau::cmd {

// `elections`: partitions that are not led by their preferred leader now.
void print_move_plan(const Placement& placement, const balance::Plan& plan, std::size_t elections);
[[nodiscard]] boost::json::object move_plan_document(const balance::Plan& plan, bool done);

void print_ongoing_moves(const std::vector<OngoingMove>& moves, bool as_json);
// For a command that ends before the moves do.
void print_moves_go_on();

}  // namespace moldau::cmd
