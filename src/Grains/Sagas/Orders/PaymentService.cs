using System.Text.Json;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Participants;
using GrainDb.Engine.Sagas;

namespace GrainDb.Grains.Sagas.Orders;

/// <summary>
/// Accounts and charges. <c>charge</c> takes an amount from an account, if the balance is high enough; <c>refund</c>
/// returns it.
/// </summary>
internal sealed class PaymentService(Participant participant)
    : OrderService<ChargeInput>(participant, ServiceName, Rows, Charge, Refund)
{
    public const string ServiceName = "payment";
    public const string Charge = "charge";
    public const string Refund = "refund";

    public static KeyspaceRows Rows { get; } = new(SystemKeyspaces.Payments);

    /// <summary>Key of an account's balance, an integer in hundredths that increments change.</summary>
    public static string BalanceKey(string account) => $"account/{account}";

    public override JsonElement InputOf(SagaState saga) => OrderInput.ToCharge(saga);

    protected override IEffect EffectOf(SagaCall call, ChargeInput input) =>
        new AccountCharge($"charge/{call.Saga}/{call.Step}", input);
}
