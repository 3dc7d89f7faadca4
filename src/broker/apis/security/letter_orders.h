// Brokers write dead letters with their own rights, of topics that are not known when somebody
// orders them. So the controller notes that principal, and each batch needs its rights.
#pragma once

#include <string>

#include "base/ids.h"
#include "metadata/image.h"
#include "server/request_context.h"

namespace moldau::broker {

class ApiContext;
class BrokerServices;

// Adds the caller's name to each change of a group's dead letters, in either kind of AlterConfigs.
// `image` is the controller's. Loop 0.
template <class AlterRequest>
void sign_letter_orders(const BrokerServices& broker, const metadata::Image& image,
                        const RequestContext& context, AlterRequest& request);

// Why one of the authors may not have letters of the topic, as a clause; empty when all may.
[[nodiscard]] std::string letter_order_refusal(const ApiContext& shard,
                                               const config::Values& authors,
                                               const base::TopicName& source, bool copies);

}  // namespace moldau::broker
