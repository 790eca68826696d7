package link

import (
	"turnout/internal/strictjson"
	"turnout/raftstore/policy"
)

// FraudPolicy returns s.Fraud, or the default policy if s or that field is nil. The result may be
// shared and must not be modified.
func (s *Settings) FraudPolicy() *policy.Fraud {
	if s == nil || s.Fraud == nil {
		f := policy.Default()
		return &f
	}
	return s.Fraud
}

// WithDefaults returns a copy of s in which Fraud, Conversions and ACME are filled in with their
// defaults if they are nil. The API shows settings in this form.
func (s Settings) WithDefaults() Settings {
	s.Fraud = s.FraudPolicy()
	rules := s.ConversionSettings()
	s.Conversions = &rules
	authority := s.ACMESettings()
	s.ACME = &authority
	return s
}

// decodePolicy decodes a fraud policy, following the rules of [DecodeJSON]. It stores nil for the
// default policy, so that the cluster picks up improved defaults in later versions.
func decodePolicy(v value, dst **policy.Fraud) error {
	f := new(policy.Fraud)
	if err := f.UnmarshalJSON(v); err != nil {
		return err
	}
	RepairFraud(f)
	*dst = f
	if f.IsDefault() {
		*dst = nil
	}
	return nil
}

// RepairFraud fixes copy-and-paste mistakes in the policy's target URL, as [Link.Canonicalize] does
// for the targets of a link.
func RepairFraud(f *policy.Fraud) { f.Target = repairDefaultPtr(f.Target) }

func (s *Settings) checkFraud() error {
	if s.Fraud == nil {
		return nil
	}
	return strictjson.InField("fraud", s.ValidateFraud(s.Fraud))
}

// ValidateFraud validates the policy f and checks that s allows its target. The error is a
// *[FieldError] with a path relative to the policy.
func (s *Settings) ValidateFraud(f *policy.Fraud) error {
	if err := f.Validate(); err != nil {
		return err
	}
	if f.Target == nil {
		return nil
	}
	return strictjson.InField("target", checkTarget(*f.Target, true, macroScope{}, s))
}
