namespace GrainDb.Providers.Tests.Events;

internal static class Ledgers
{
    public static Task<int> AddAsync(this ILedger ledger, params string[] together) =>
        ledger.AddGroupsAsync([together]);

    public static Task<int> AddSinglyAsync(this ILedger ledger, string[] texts) =>
        ledger.AddGroupsAsync([.. texts.Chunk(1)]);

    public static async Task<LedgerView> ReadAnewAsync(this ILedger ledger)
    {
        await ledger.LeaveAsync();
        return await ledger.ReadAsync();
    }

    /// <summary>This activation, the rows and the next activation have exactly these events.</summary>
    public static async Task AssertHasAsync(this ILedger ledger, params string[] texts)
    {
        Assert.Equal(texts, (await ledger.ReadAsync()).Texts);
        Assert.Equal(texts, await ledger.ListAsync(0, texts.Length));
        Assert.Equal(texts, (await ledger.ReadAnewAsync()).Texts);
    }
}
