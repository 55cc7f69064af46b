using GrainDb.Engine.Memory;
using GrainDb.Interfaces.Nodes;

namespace GrainDb.Engine.Tests.Memory;

/// <summary>Which idle replicas leave memory early.</summary>
public sealed class EarlyUnloadingTests
{
    private const long Megabyte = 1 << 20;

    private readonly MemoryGuard _memory = new("node1", 400 * Megabyte);
    private readonly List<(int UsedAt, MemoryAccount Account)> _open = [];
    private int _second;

    [Fact]
    public void Writes_that_wander_over_many_small_ranges_are_never_refused()
    {
        for (var round = 0; round < 40; round++)
        {
            for (var range = 0; range < 50; range++)
                Load(Megabyte);
            Assert.True(_memory.Level < MemoryLevel.Full, $"after {round} s");
            Pass(seconds: 1);
        }

        Assert.InRange(_open.Count, 279, 280); // 70 %
    }

    [Fact]
    public void A_large_range_and_a_few_small_ones_outlast_a_short_pause()
    {
        Load(360 * Megabyte);
        for (var range = 0; range < 10; range++)
            Load(Megabyte);

        Pass(seconds: 29);
        Assert.Equal(11, _open.Count);

        Pass(seconds: 1);
        Assert.Equal(10 * Megabyte, _memory.UsedBytes);
    }

    [Fact]
    public void Only_as_much_leaves_as_a_load_lacks()
    {
        Load(100 * Megabyte);
        Load(100 * Megabyte);
        Assert.False(_memory.AskForRoom(350 * Megabyte));

        Pass(seconds: 1);

        Assert.Single(_open);
        Assert.True(_memory.AskForRoom(350 * Megabyte));
    }

    private void Load(long bytes)
    {
        var account = new MemoryAccount(_memory, MemoryPart.Ranges);
        account.Set(bytes);
        _open.Add((_second, account));
    }

    /// <summary>Lets time pass, and then runs one round.</summary>
    private void Pass(int seconds)
    {
        _second += seconds;
        var open = _open.ConvertAll(each => (Idle: TimeSpan.FromSeconds(_second - each.UsedAt), each.Account));
        var unloading = new EarlyUnloading(_memory, open.Select(each => (each.Idle, each.Account.Bytes)));
        foreach (var (idle, account) in open)
        {
            if (!unloading.IsDue(idle, account.Bytes))
                continue;
            unloading.NoteUnloaded(idle, account.Bytes);
            account.Close();
            _open.RemoveAll(each => each.Account == account);
        }
    }
}
