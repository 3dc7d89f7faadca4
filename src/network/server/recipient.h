// What the AnswerBudget knows of one connection. A Recipient that takes large responses promptly
// may pass slow ones in the line for memory. The loop of the connection.
#pragma once

#include <cstdint>

#include "server/allowance.h"

namespace moldau::broker {

struct Recipient {
  enum class Pace : std::uint8_t { kUnknown, kPrompt, kSlow };

  Pace pace = Pace::kUnknown;  // with its last large response
  // It has passed the line for so many bytes. The owner keeps the charge until they are sent.
  Allowance::Charge pass;
};

}  // namespace moldau::broker
