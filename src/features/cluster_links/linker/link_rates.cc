#include "linker/link_rates.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/number_text.h"
#include "links/description.h"
#include "links/link_spec.h"
#include "wire/link_commands.h"

namespace moldau::linker {
namespace {

std::int64_t share_of_rate(std::int64_t limit, const metadata::Image& image,
                           const links::LinkSpec& link, base::BrokerId self) {
  std::int64_t led = 0;
  std::int64_t all = 0;
  for (const links::LocalTopic& topic : links::topics_of_link(image, link.name)) {
    if (!config::is_copying(topic.state()) && !topic.merged()) continue;
    for (const auto& [index, partition] : topic.topic().partitions) {
      all += partition.has_leader() ? 1 : 0;
      led += partition.leader == self ? 1 : 0;
    }
  }
  if (led == 0) return limit;
  return std::max<std::int64_t>((limit / all * led) + (limit % all * led / all), 1);
}

}  // namespace

void update_rates(LinkRates& rates, const metadata::Image& image, base::BrokerId self) {
  LinkRates before = std::exchange(rates, {});
  for (const links::LinkSpec& link : links::links_in(image)) {
    const std::int64_t limit =
        base::parse_integer(link.get(wire::link_setting::kBytesPerSecond)).value_or(0);
    if (limit <= 0) continue;
    auto& throttle = rates[link.name] = std::move(before[link.name]);
    if (throttle == nullptr) throttle = std::make_shared<broker::ReplicationThrottle>();
    throttle->set_rate(share_of_rate(limit, image, link, self));
  }
}

}  // namespace moldau::linker
