namespace GrainDb.Providers.Tests.Moves;

/// <summary>
/// Orleans' own JSON restores neither a <see cref="Balance"/>, nor <see cref="Mails"/> if that is false.
/// </summary>
[GenerateSerializer]
public sealed record Money
{
    [Id(0)]
    public string Owner { get; set; } = "";

    [Id(1)]
    public int Balance { get; private set; }

    [Id(2)]
    public bool Mails { get; set; } = true;

    [Id(3)]
    public object? Note { get; set; }

    public Money WithBalance(int balance) => this with { Balance = balance };
}

public interface IWallet : IGrain
{
    Task<Money?> ReadAsync();

    /// <summary>Null clears the state.</summary>
    Task WriteAsync(Money? money);
}

public interface IStringWallet : IWallet, IGrainWithStringKey;

public interface IGuidWallet : IWallet, IGrainWithGuidKey;

public interface ILongWallet : IWallet, IGrainWithIntegerKey;

public interface IGuidAndTextWallet : IWallet, IGrainWithGuidCompoundKey;

public interface ILongAndTextWallet : IWallet, IGrainWithIntegerCompoundKey;

public abstract class Wallet(IPersistentState<Money> stored) : Grain, IWallet
{
    public Task<Money?> ReadAsync() => Task.FromResult(stored.RecordExists ? stored.State : null);

    public Task WriteAsync(Money? money)
    {
        stored.State = money ?? new();
        return money is null ? stored.ClearStateAsync() : stored.WriteStateAsync();
    }
}

public sealed class StringWallet([PersistentState("s")] IPersistentState<Money> stored) : Wallet(stored), IStringWallet;

public sealed class GuidWallet([PersistentState("g")] IPersistentState<Money> stored) : Wallet(stored), IGuidWallet;

public sealed class LongWallet([PersistentState("l")] IPersistentState<Money> stored) : Wallet(stored), ILongWallet;

[GenerateSerializer]
public abstract class Purse
{
    [Id(0)]
    public Money? Money { get; set; }
}

[GenerateSerializer]
public sealed class Cash : Purse;

[GenerateSerializer]
public sealed class Savings : Purse;

/// <summary>The states of all such classes have one name.</summary>
public abstract class Wallet<T> : Grain<T>, IWallet
    where T : Purse
{
    public Task<Money?> ReadAsync() => Task.FromResult(State.Money);

    public Task WriteAsync(Money? money)
    {
        State.Money = money;
        return WriteStateAsync();
    }
}

public sealed class GuidAndTextWallet : Wallet<Cash>, IGuidAndTextWallet;

public sealed class LongAndTextWallet : Wallet<Savings>, ILongAndTextWallet;
