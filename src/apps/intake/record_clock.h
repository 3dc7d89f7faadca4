// The clock by which the intake stamps records. Retention counts from that time, and the machine's
// own clock may be behind. Called on any loop, which passes itself.
#pragma once

#include <functional>

#include "base/time.h"
#include "rt/loop.h"

namespace moldau::intake {

using RecordClock = std::function<base::Timestamp(const rt::Loop&)>;

}  // namespace moldau::intake
