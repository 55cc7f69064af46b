using System.Collections.Concurrent;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Transactions;

namespace GrainDb.Client.Core.Unique;

/// <summary>
/// What one client knows of the registrations of its rules. A missing reservation means that a value is free only if
/// the rule is verified, so a new value and a lookup that finds nobody ask here.
/// <list type="table">
/// <item>Verified, or a node of 0.7.0 is left: the call goes on.</item>
/// <item>Not registered, while states are copied from another storage: the call fails.</item>
/// <item>Not registered, and without keys: the rule registers itself at the first write.</item>
/// <item>
/// Not registered, but with reservations: it is in use since 0.7.0. It verifies itself, and is not enforced, because
/// clients of that release obey it without naming it.
/// </item>
/// <item>Registered, but not verified, as after a crash of the verification or a recovery: it verifies itself.</item>
/// <item>Otherwise the call fails. Only the user knows when all writers have a new rule, or an import has ended.</item>
/// </list>
/// A write does not ask again about a verified rule. If that has changed, the leader refuses the write.
/// </summary>
internal sealed class UniqueRegistry(IUniqueBackend backend, TimeProvider time, Func<TimeSpan> timeout)
{
    public const string Required = "unique_rule_required";
    public const string Unverified = "unique_rule_unverified";

    private readonly ConcurrentDictionary<(string Keyspace, string Name), RuleStatus> _known = [];
    private readonly ConcurrentDictionary<(string Keyspace, string Name), bool> _prepared = [];
    private readonly Dictionary<(string Keyspace, string Name), Task> _verifications = [];

    public IUniqueBackend Backend => backend;

    /// <summary>The last answer about a rule; null before the first.</summary>
    public RuleStatus? Find(UniqueRule rule) => _known.GetValueOrDefault(IdOf(rule));

    /// <summary>
    /// The names that a put of a key gives, with commas between them; null for none. Nodes of 0.7.0 would refuse the
    /// put, so it names only rules that are registered.
    /// </summary>
    public string? NamesOf(UniqueRule[] rules, RawKey key)
    {
        string? names = null;
        foreach (var rule in rules)
        {
            if (rule.Covers(key) && NameOf(rule) is { } name)
                names = names is null ? name : $"{names},{name}";
        }

        return names;
    }

    /// <summary>The name that a new reservation gives; null for none.</summary>
    public string? NameOf(UniqueRule rule) => Find(rule) is { IsRegistered: true } ? rule.RegisteredName : null;

    /// <summary>Prepares those rules under which this client has never written.</summary>
    public async ValueTask LearnAsync(IUniqueStore store, IEnumerable<UniqueRule> rules)
    {
        foreach (var rule in rules)
        {
            if (!_prepared.ContainsKey(IdOf(rule)))
                await PrepareAsync(store, rule);
        }
    }

    /// <summary>Runs a write, and runs it again if a leader knew other things of its rules than this client.</summary>
    /// <param name="store">The database.</param>
    /// <param name="rules">Those that bind its keys. An attempt may add to them.</param>
    /// <param name="attempt">The write. It asks for its names anew.</param>
    public async Task<T> RunAsync<T>(IUniqueStore store, IEnumerable<UniqueRule> rules, Func<Task<T>> attempt)
    {
        await LearnAsync(store, rules);
        await using var rounds = store.BeginRounds();
        for (var isFirst = true; ; isFirst = false)
        {
            try
            {
                return await attempt();
            }
            catch (Exception refusal) when (store.CodeOf(refusal) is Required or Unverified && rules.Any())
            {
                // A leader can learn of a registration, or of a verification's end, a moment after this client.
                var isLeaderBehind = store.CodeOf(refusal) == Unverified;
                foreach (var rule in rules.Distinct())
                    isLeaderBehind &= await PrepareAsync(store, rule) is RuleStatus.Verified or RuleStatus.Unverified;
                if (!(isFirst || isLeaderBehind) || !await rounds.TryWaitAsync())
                    throw;
            }
        }
    }

    /// <summary>Returns when a key may get a new value under a rule.</summary>
    public async ValueTask RequireVerifiedAsync(IUniqueStore store, UniqueRule rule)
    {
        var status = Find(rule) is { State: RuleStatus.Verified } known
            ? known
            : await SettleAsync(store, rule, isForWrite: true);
        Check(rule, status);
    }

    /// <summary>
    /// Returns when a lookup may find nobody. No leader would tell it of a suspension, so it always asks.
    /// </summary>
    /// <returns>The first snapshot with all reservations; null if no later one has more than the lookup saw.</returns>
    public async Task<string?> ConfirmVerifiedAsync(IUniqueStore store, UniqueRule rule)
    {
        var status = await SettleAsync(store, rule, isForWrite: false);
        Check(rule, status);
        return status.VerifiedAt;
    }

    /// <summary>Calls the database about a rule, and notes its answer.</summary>
    public async Task<RuleStatus> AskAsync(
        IUniqueStore store,
        UniqueRule rule,
        Func<string, string, CancellationToken, Task<RuleStatus>> call
    ) => _known[IdOf(rule)] = await store.CallAsync(token => call(rule.Prefix.Keyspace, rule.RegisteredName, token));

    /// <summary>Refuses a rule that does not fit its registration.</summary>
    public static void Check(UniqueRule rule, RuleStatus status)
    {
        if (status.Prefix is { } prefix && (prefix, status.Suffix ?? "") != (rule.Prefix.Text, rule.Suffix))
            throw new InvalidOperationException(
                $"The unique rule '{rule.Name}' binds the keys '{rule.Prefix.Text}*{rule.Suffix}', but keyspace "
                    + $"'{rule.Prefix.Keyspace}' has registered it for '{prefix}*{status.Suffix}'. "
                    + "Another rule has or had the same name. Give each rule of a keyspace its own."
            );
        if (status is { IsRegistered: true, Inherited: false })
            rule.RefuseNamedEnum();
    }

    private static (string, string) IdOf(UniqueRule rule) => (rule.Prefix.Keyspace, rule.RegisteredName);

    private static Exception NotVerified(IUniqueStore store, UniqueRule rule, string why) =>
        store.Refusal(
            Unverified,
            $"The unique rule '{rule.Name}' cannot tell which values are free, because {why}",
            rule.Prefix
        );

    public Task<RuleStatus> FetchAsync(IUniqueStore store, UniqueRule rule) => AskAsync(store, rule, backend.GetAsync);

    private static ValueTask<bool> HasKeysAsync(IUniqueStore store, UniqueRule rule) =>
        UniqueVerification.ScanKeysAsync(store, rule.Prefix).AnyAsync(rule.Covers);

    /// <summary>
    /// Asks about a rule before a write, and registers it if it has no keys. That cannot wait for the first value: a
    /// key whose field is null reserves nothing, and would later pass for one that was written without the rule.
    /// </summary>
    /// <returns>The rule's state.</returns>
    private async Task<string> PrepareAsync(IUniqueStore store, UniqueRule rule)
    {
        var status = await FetchAsync(store, rule);
        try
        {
            if (
                status.State == RuleStatus.Unregistered
                && !rule.AwaitsCopies
                && !await HasKeysAsync(store, rule)
                && !await UniqueVerification.IsInUseAsync(store, rule)
            )
            {
                rule.RefuseNamedEnum();
                await VerifyAsync(store, rule, enforces: true);
            }
        }
        catch (Exception refusal) when (store.CodeOf(refusal) == Failure.Forbidden)
        {
            // An API key with narrow scopes can still make the writes that reserve nothing.
        }

        _prepared[IdOf(rule)] = true;
        return Find(rule)!.State;
    }

    /// <summary>Takes the steps of the table at the head, until the call may go on.</summary>
    private async Task<RuleStatus> SettleAsync(IUniqueStore store, UniqueRule rule, bool isForWrite)
    {
        var status = await FetchAsync(store, rule);
        if (status.State == RuleStatus.Unregistered && rule.AwaitsCopies)
            throw NotVerified(store, rule, Advice.CopyFirst);
        var isNew = status.State == RuleStatus.Unregistered && !await UniqueVerification.IsInUseAsync(store, rule);
        if (isNew)
        {
            rule.RefuseNamedEnum();
            var hasKeys = await HasKeysAsync(store, rule);
            if (!hasKeys && !isForWrite)
                return status;

            // Another client may just have registered the rule, and stored the first key.
            if (hasKeys && (status = await FetchAsync(store, rule)).State == RuleStatus.Unregistered)
                throw NotVerified(store, rule, Advice.VerifyFirst);
        }

        if (status.State is RuleStatus.Unregistered or RuleStatus.Unverified)
        {
            Check(rule, status);
            await VerifyAsync(store, rule, enforces: isNew && !status.IsRegistered);
            status = Find(rule)!;
        }

        return status.State is RuleStatus.Verified or RuleStatus.AwaitsUpgrade
            ? status
            : throw NotVerified(store, rule, status.State == RuleStatus.Suspended ? Advice.Suspended : Advice.Running);
    }

    /// <summary>All callers share one verification. It goes on when they give up, or it might never end.</summary>
    private async Task VerifyAsync(IUniqueStore store, UniqueRule rule, bool enforces)
    {
        Task? running;
        lock (_verifications)
        {
            if (!_verifications.TryGetValue(IdOf(rule), out running) || running.IsCompleted)
            {
                var verification = new UniqueVerification(store.WithoutCancellation(), rule);
                _verifications[IdOf(rule)] = running = Task.Run(() => verification.RunAtFirstUseAsync(enforces));
                ClaimRules.Forget(running);
            }
        }

        try
        {
            await store.CallAsync(async token =>
            {
                await running.WaitAsync(timeout(), time, token);
                return true;
            });
        }
        catch (TimeoutException)
        {
            throw NotVerified(store, rule, Advice.Running);
        }
        catch (Exception refusal) when (store.CodeOf(refusal) == Failure.Forbidden)
        {
            throw store.Refusal(
                Failure.Forbidden,
                $"The unique rule '{rule.Name}' is not verified yet, and this API key may not do that. Call "
                    + $"VerifyUniqueAsync with one that may write {rule.Prefix} and {rule.Reservations}.",
                rule.Prefix
            );
        }

        // An answer to an earlier question may have overtaken that of the verification.
        if (Find(rule)!.State != RuleStatus.Verified)
            await FetchAsync(store, rule);
    }

    private static class Advice
    {
        public const string VerifyFirst =
            "its keys were written without it. Call VerifyUniqueAsync once, as soon as all their writers declare it.";

        public const string CopyFirst =
            "the storage of MigrateFrom may have further states. Copy all of them, and then call VerifyUniqueAsync.";

        public const string Suspended = "an operator has suspended it. VerifyUniqueAsync puts it in force again.";

        public const string Running = "its verification has not ended yet. Try again later.";
    }
}
