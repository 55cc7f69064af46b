using Orleans.EventSourcing;

namespace GrainDb.Providers.Tests.Events;

public interface IPayment
{
    int Amount { get; }
}

[GenerateSerializer, Alias("paid")]
public sealed record Paid(int Amount) : IPayment;

[GenerateSerializer]
public sealed class PrivateSetter : IPayment
{
    [Id(0)]
    public int Amount { get; private set; }

    public static PrivateSetter Of(int amount) => new() { Amount = amount };
}

[GenerateSerializer]
public sealed class OneByDefault : IPayment
{
    [Id(0)]
    public int Amount { get; set; } = 1;
}

[GenerateSerializer]
public sealed class TwoConstructors(int amount) : IPayment
{
    public TwoConstructors(string text)
        : this(text.Length) { }

    [Id(0)]
    public int Amount { get; } = amount;
}

public sealed record Unregistered(int Amount) : IPayment;

[GenerateSerializer]
public sealed record Noted(Dictionary<string, object> Metadata) : IPayment
{
    /// <summary>Only an <c>int</c> that has come back as one counts.</summary>
    int IPayment.Amount => Metadata["count"] as int? ?? 0;
}

public interface ITill : IGrainWithStringKey
{
    /// <summary>Confirms an event of the named class, and deactivates.</summary>
    Task PayAsync(string kind);

    Task<(int Version, int Sum)> ReadAsync();
}

public sealed class Till : JournaledGrain<Box<int>, IPayment>, ITill
{
    public Task PayAsync(string kind)
    {
        RaiseEvent<IPayment>(
            kind switch
            {
                nameof(PrivateSetter) => PrivateSetter.Of(10),
                nameof(OneByDefault) => new OneByDefault { Amount = 0 },
                nameof(TwoConstructors) => new TwoConstructors(10),
                nameof(Unregistered) => new Unregistered(10),
                nameof(Noted) => new Noted(new(StringComparer.Ordinal) { ["by"] = "ada", ["count"] = 5 }),
                _ => new Paid(10),
            }
        );
        DeactivateOnIdle();
        return ConfirmEvents();
    }

    public Task<(int Version, int Sum)> ReadAsync() => Task.FromResult((Version, State.Value));

    protected override void TransitionState(Box<int> state, IPayment @event) => state.Value += @event.Amount;
}
