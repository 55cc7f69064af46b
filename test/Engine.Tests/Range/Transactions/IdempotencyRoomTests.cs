using GrainDb.Engine.State;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Tests.Transactions;

/// <summary>What a range does when others fill its room for idempotency keys.</summary>
public sealed class IdempotencyRoomTests
{
    private const int Room = 8000;
    private const uint Greedy = 2;

    private static readonly TimeSpan Guarantee = TimeSpan.FromSeconds(20);

    private readonly ParticipantRig _rig = new(RangeRig.New(idempotency: new IdempotencyBounds(Guarantee, Room)));
    private int _keys;

    private IdempotencyMemory Memory => _rig.Range.Replica.Transactions.Idempotency;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_repetition_gets_its_answer_whatever_others_send(bool restarts)
    {
        var absent = new WriteCondition(ConditionKind.NotExists, default);
        var create = new RangeWrite([RangeRig.Put("a", "1", absent)], Generation: 1) { Idempotency = NewStamp() };
        var increment = Increment(NewStamp());
        var created = _rig.Write(create).Version;
        _rig.Transact(increment);
        _rig.Range.Write(RangeRig.Put("large", new string('x', 1000)));

        Fill(() => _rig.Transact(Increment(NewStamp(Greedy), "other", reads: "large")).Failure);
        if (restarts)
        {
            _rig.Range.Replica.Checkpoint(CancellationToken.None);
            _rig.Restart();
        }

        var again = _rig.Write(create);
        Assert.Equal((null, created), (again.Failure, again.Version));
        Assert.Equal(1, _rig.Transact(increment).Increments[0]);
        Assert.Equal("1", _rig.Value("n"));
        Assert.InRange(Memory.Bytes, Room / 2, Room + (Room / 4));
    }

    [Fact]
    public void A_repetition_whose_large_answer_was_dropped_is_told_that_it_took_effect()
    {
        _rig.Range.Write(RangeRig.Put("large", new string('x', 800)));
        var requests = Enumerable.Range(0, 3).Select(_ => Increment(NewStamp(), reads: "large")).ToList();
        requests.ForEach(request => Assert.Null(_rig.Transact(request).Failure));

        var oldest = _rig.Transact(requests[0]).Failure!;

        Assert.Equal((ErrorCode.IdempotencyAnswerDropped, Outcome.Applied), (oldest.Code, oldest.Outcome));
        Assert.Equal(800, _rig.Transact(requests[1]).Reads[0].Item!.Value.Value.Length);
        Assert.Equal("3", _rig.Value("n"));
    }

    [Fact]
    public void Only_the_share_that_fills_the_room_is_refused()
    {
        Fill(() => Put(NewStamp(Greedy)).Failure);

        var id = _rig.NewId();
        var work = _rig.Work(id, id.Began, RangeRig.Put("b", "1")) with { Idempotency = NewStamp(Greedy) };
        Assert.Equal(ErrorCode.Overloaded, _rig.Prepare(work).Failure!.Code);
        Assert.Equal(ErrorCode.Overloaded, _rig.Commit(work).Failure!.Code);
        Assert.Null(Put(NewStamp()).Failure);
        Assert.Null(Put(NewStamp(Greedy) with { Lifetime = TimeSpan.FromSeconds(1) }).Failure);
        Assert.Null(_rig.Range.Write(RangeRig.Put("a", "without a key")).Failure);
    }

    [Fact]
    public void A_range_that_refuses_every_key_takes_them_again_after_the_guarantee()
    {
        Fill(() => Put(NewStamp()).Failure);
        _rig.Range.Pass(Guarantee - TimeSpan.FromSeconds(1));
        Assert.NotNull(Put(NewStamp()).Failure);

        _rig.Range.Pass(TimeSpan.FromSeconds(3));

        Assert.Null(Put(NewStamp()).Failure);
        Assert.InRange(Memory.Bytes, Room / 5, (Room / 4) + 200);
    }

    [Fact]
    public void A_key_stays_for_a_day_while_there_is_room_and_then_leaves_an_idle_range()
    {
        var stamp = NewStamp();
        Put(stamp);
        PassAtOnce(TransactionLimits.IdempotencyRetention - TimeSpan.FromMinutes(1));
        Assert.True(Put(stamp).IsRepeated);

        PassAtOnce(TimeSpan.FromMinutes(2));

        Assert.Equal((0, 0), (Memory.Count, Memory.Bytes));
    }

    [Fact]
    public void When_memory_is_short_a_key_stays_only_for_its_guarantee()
    {
        var (older, newer) = (NewStamp(), NewStamp());
        Put(older);
        PassAtOnce(Guarantee * 2);
        Put(newer);
        Assert.Equal(2, Memory.Count);

        var guard = _rig.Range.Replica.Options.Memory;
        guard.BudgetBytes = guard.UsedBytes;
        PassAtOnce(TimeSpan.FromSeconds(2));

        Assert.Null(Memory.Find(older.Key));
        Assert.True(Put(newer).IsRepeated);
        _rig.Restart();
        Assert.Equal(1, Memory.Count);
    }

    [Fact]
    public void A_brief_guarantee_ends_after_its_lifetime_also_behind_one_that_lasts_longer()
    {
        var (longer, brief) = (Brief(60), Brief(5));
        Put(longer);
        Put(brief);
        PassAtOnce(TimeSpan.FromSeconds(4));
        Assert.NotNull(Memory.Find(brief.Key)!.Value.Terms);

        PassAtOnce(TimeSpan.FromSeconds(3));
        Assert.Null(Memory.Find(brief.Key)!.Value.Terms);

        PassAtOnce(Guarantee);
        Assert.NotNull(Memory.Find(longer.Key)!.Value.Terms);
    }

    /// <summary>The first answer is lost, the second attempt lies in a hanging node, the third is answered.</summary>
    [Fact]
    public void An_attempt_that_arrives_after_the_lifetime_has_no_effect_on_a_quiet_range()
    {
        var first = Brief(15);
        var repeated = Increment(first with { Lifetime = TimeSpan.Zero });
        _rig.Transact(Increment(first));
        _rig.Transact(repeated);

        PassAtOnce(TimeSpan.FromHours(1));
        _rig.Transact(repeated);

        Assert.Equal("1", _rig.Value("n"));
    }

    [Fact]
    public void Brief_keys_that_have_ended_take_little_room_and_push_no_other_key_out()
    {
        var named = NewStamp();
        Put(named);
        PassAtOnce(2 * Guarantee);
        var namedBytes = Memory.Bytes;

        Fill(() => Put(Brief(1)).Failure);
        PassAtOnce(TimeSpan.FromSeconds(3));

        Assert.True(Put(named).IsRepeated);
        Assert.InRange(Memory.Bytes - namedBytes, Room / 32, Room / 16);
    }

    [Fact]
    public void The_figures_count_the_records()
    {
        var first = Put(NewStamp()).Version;
        for (var i = 1; i < 10; i++)
            Put(NewStamp());

        var replica = _rig.Range.Replica;
        var figures = replica.GetFigures();
        Assert.Equal(first, figures.Idempotency.Oldest);
        Assert.InRange(figures.Idempotency.Bytes, 1000, 3000);
        Assert.Equal(replica.Store.AllocatedBytes + figures.Idempotency.Bytes, figures.AllocatedBytes);
        Assert.Equal(2 * figures.PayloadBytes, figures.BytesForSplit); // a split cannot divide those of one key
    }

    [Theory]
    [InlineData(8, 1)]
    [InlineData(256, 16)]
    [InlineData(1000, 62)]
    [InlineData(65_536, 256)]
    public void The_default_room_follows_the_heap(long heapMegabytes, long roomMegabytes) =>
        Assert.Equal(roomMegabytes << 20, IdempotencyBounds.ForHeap(heapMegabytes << 20).RoomBytes);

    [Fact]
    public void A_split_gives_each_record_to_the_part_with_its_lowest_key()
    {
        var (lower, both, upper, prepared) = (NewStamp(), NewStamp(), NewStamp(), NewStamp());
        var brief = Brief(5);
        Put(lower, "a");
        Put(both, "z", "b");
        Put(upper, "m");
        Put(brief, "a");
        var id = _rig.NewId();
        _rig.Resolve(
            id,
            _rig.PreparedAt(_rig.Work(id, id.Began, RangeRig.Put("y", "1")) with { Idempotency = prepared })
        );

        var (kept, given) = (_rig.Range.Replica.Transactions, new TransactionState());
        var before = kept.ResultBytes;
        foreach (var block in kept.SplitOff(Records.Key("m")).Blocks(100))
            TransactionStateCapture.Load(block, given);

        IdempotencyStamp[] all = [lower, both, upper, prepared, brief];
        Assert.Equal([lower, both, brief], all.Where(stamp => kept.FindResult(stamp.Key) is not null));
        Assert.Equal([upper, prepared], all.Where(stamp => given.FindResult(stamp.Key) is not null));
        Assert.Equal(before, kept.ResultBytes + given.ResultBytes);
    }

    /// <summary>With the default bounds, and 20 000 keys a second.</summary>
    [LongTheory]
    [InlineData(0, 1_000_000)]
    [InlineData(15, 414_000)]
    public void A_million_keys_are_all_taken_and_push_no_other_one_out(int lifetimeSeconds, int kept)
    {
        var (memory, now) = (new IdempotencyMemory(), _rig.Now);
        var (mine, lifetime) = (NewStamp(), TimeSpan.FromSeconds(lifetimeSeconds));
        Send(mine);
        for (var i = 0; i < 1_000_000; i++)
        {
            now = i % 20 == 0 ? now.Add(TimeSpan.FromMilliseconds(1)) : now.Next;
            Send(NewStamp() with { Lifetime = lifetime });
        }

        Assert.NotNull(memory.Find(mine.Key));
        Assert.InRange(memory.Count, kept - 1000, kept + 1000);

        void Send(IdempotencyStamp stamp)
        {
            var terms = IdempotencyBounds.Default.TermsOf(stamp);
            memory.Expire(now);
            Assert.Null(memory.CheckCapacity(terms));
            memory.Add(stamp, terms, new(now, Existed: false, Records.Key("orders/4711")), now);
        }
    }

    [Fact]
    public void The_hash_of_a_key_is_what_checkpoints_have() =>
        Assert.Equal(System.IO.Hashing.XxHash128.HashToUInt128("order-17"u8), StoredResult.HashOf("order-17"));

    /// <summary>Sends requests until one is refused.</summary>
    private static void Fill(Func<Failure?> send)
    {
        var refused = Enumerable.Range(0, 100).Select(_ => send()).FirstOrDefault(failure => failure is not null);
        Assert.Equal((ErrorCode.Overloaded, Outcome.NotApplied), (refused?.Code, refused?.Outcome));
    }

    private static TransactRequest Increment(IdempotencyStamp stamp, string key = "n", string? reads = null) =>
        new()
        {
            Reads = reads is null ? [] : [new TransactRead("", Records.Key(reads), IsScan: false, null, 0)],
            Writes = [new TransactWrite("", RangeRig.Put(key, ""), 1)],
            Idempotency = stamp,
        };

    private IdempotencyStamp NewStamp(uint scope = 1) => new($"key{++_keys}", 1, default) { Scope = scope };

    private IdempotencyStamp Brief(int seconds) => NewStamp() with { Lifetime = TimeSpan.FromSeconds(seconds) };

    private WriteResult Put(IdempotencyStamp stamp, params string[] keys) =>
        _rig.Write(
            new RangeWrite([.. keys.DefaultIfEmpty("a").Select(key => RangeRig.Put(key, "1"))], Generation: 1)
            {
                Idempotency = stamp,
            }
        );

    private void PassAtOnce(TimeSpan span)
    {
        _rig.Range.Time.Advance(span);
        _rig.Range.Pass(TimeSpan.FromMilliseconds(100));
    }
}
