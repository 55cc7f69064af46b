namespace GrainDb.Shop.Partners;

/// <summary>The body of a call that a saga makes.</summary>
internal sealed record Call<T>(string Saga, string Step, string Action, T Input)
{
    /// <summary>The same for an action, its compensation and all their retries.</summary>
    public string Key => $"{Saga}/{Step}";
}

internal sealed record Charge(string Account, decimal Amount);

internal sealed record Payment(string Account, decimal Amount, string Status);
