// What the AnswerBudget, which limits the memory of unsent responses, knows of one connection. A
// Recipient that reads large responses promptly may overtake slow ones in the queue for memory.
// Used on the loop of the connection.
#pragma once

#include <cstdint>

#include "server/allowance.h"

namespace moldau::broker {

struct Recipient {
  enum class Pace : std::uint8_t { kUnknown, kPrompt, kSlow };

  Pace pace = Pace::kUnknown;  // how fast the client read its last large response
  // The bytes for which this connection has been allowed to overtake the queue, charged to a
  // reserve of the AnswerBudget. The owner of this Recipient keeps the charge until the bytes are
  // sent.
  Allowance::Charge pass;
};

}  // namespace moldau::broker
