// How an append's error reaches the client, and answers that turn into refusals because their
// records were not committed. Pure; any loop. Sources: CoordinatorOperationExceptionHelper.java,
// GroupMetadataManager.java, GroupCoordinatorService.java (4.4).
#pragma once

#include "coord/group_coordinator.h"
#include "wire/error_code.h"

namespace moldau::coord {

[[nodiscard]] wire::ErrorCode response_error(wire::ErrorCode append_error);
// `response` as it was prepared; `append_error` as the log says it.
void refuse_held_back(Response& response, wire::ErrorCode append_error);

}  // namespace moldau::coord
