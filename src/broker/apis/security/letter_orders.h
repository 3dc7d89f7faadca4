// Authorization for the dead-letter topics of share groups. A user "orders letters" by setting a
// group's dead-letter settings. Brokers then write the dead letters with their own rights, from
// source topics that are not known at that time. So the controller records that principal as the
// setting's "author", and each batch of dead letters is checked against the author's rights.
#pragma once

#include <string>

#include "base/ids.h"
#include "metadata/image.h"
#include "server/request_context.h"

namespace moldau::broker {

class ApiContext;
class BrokerServices;

// Adds the caller's name to each change of a group's dead-letter settings, in AlterConfigs or
// IncrementalAlterConfigs. `image` is the controller's. Loop 0.
template <class AlterRequest>
void sign_letter_orders(const BrokerServices& broker, const metadata::Image& image,
                        const RequestContext& context, AlterRequest& request);

// Checks the `authors`, the principals who have set a share group's dead-letter settings. Returns
// why one of them may not get dead letters from the topic `source`, as a sentence fragment, or an
// empty string if all may. `copies` says that the dead letters include the original records, which
// needs Read on the topic and not only Describe.
[[nodiscard]] std::string letter_order_refusal(const ApiContext& shard,
                                               const config::Values& authors,
                                               const base::TopicName& source, bool copies);

}  // namespace moldau::broker
