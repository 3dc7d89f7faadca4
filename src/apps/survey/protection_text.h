// Says what protects a topic's records, and until when, for the commands and the console. Pure.
#pragma once

#include <string>

#include "base/time.h"
#include "config/protection.h"

namespace moldau::survey {

// "held by case-7 until its release; each record stays at least 30d; locked without an end". It is
// empty for a topic without protection.
[[nodiscard]] std::string protection_text(const config::Protection& protection,
                                          base::Timestamp now);

}  // namespace moldau::survey
