// Decides whether a log whose disk has gone back shows that the whole cluster runs on older disks.
#pragma once

#include "apis/broker_services.h"
#include "tiering/tier.h"

namespace moldau::broker {

class OlderDisks final : public tiering::OtherDisks {
 public:
  // The token is of loop 0.
  OlderDisks(BrokerServices& broker, rt::StopToken token) : broker_(&broker), token_(token) {}

  rt::Task<objects::Result<void>> may_be_current(rt::Loop* loop) override;

 private:
  rt::Task<objects::Result<void>> judge();

  BrokerServices* broker_;
  rt::StopToken token_;
};

}  // namespace moldau::broker
