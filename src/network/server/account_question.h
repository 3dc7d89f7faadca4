// The two frames with which an edge asks a broker what to hold one SCRAM login against. Any loop.
#pragma once

#include <optional>

#include "base/bytes.h"
#include "server/logins.h"

namespace moldau::broker {

[[nodiscard]] base::ByteChain question_frame(const ScramQuery& query);
[[nodiscard]] base::ByteChain account_frame(const ScramAccount& account);

// Nothing for a malformed frame.
[[nodiscard]] std::optional<ScramQuery> query_of(base::SharedBytes frame);
[[nodiscard]] std::optional<ScramAccount> account_of(base::SharedBytes frame);

}  // namespace moldau::broker
