using System.Buffers;

namespace GrainDb.Engine.Sagas;

/// <summary>
/// A business process as data: steps, each with a compensation. It never changes under its name and version, and a saga
/// keeps its version unless a person moves it. Source: Garcia-Molina and Salem, "Sagas" (1987). The kinds of steps are
/// those of Zhang et al., "Ensuring Relaxed Atomicity for Flexible Transactions" (1994).
/// </summary>
/// <param name="Name">Name of the process.</param>
/// <param name="Version">The version, from 1.</param>
/// <param name="Steps">The steps in order.</param>
/// <param name="Deadline">
/// How long a saga may take; null for no limit. After this time it is compensated if it is still before the pivot, and
/// otherwise raises an alarm.
/// </param>
internal sealed record SagaDefinition(string Name, int Version, IReadOnlyList<SagaStep> Steps, TimeSpan? Deadline)
{
    /// <summary>The format of definitions that releases up to 0.7.0 can run.</summary>
    public const int FirstFormat = 1;

    /// <summary>The format of new definitions, once all nodes know it.</summary>
    public const int CurrentFormat = 2;

    private static readonly SearchValues<char> NameCharacters = SearchValues.Create(
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
    );

    /// <summary>The rules by which its sagas run. They are stored with it, so that no upgrade changes them.</summary>
    public int Format { get; init; } = FirstFormat;

    /// <summary>
    /// Whether a path that finds nothing stops the saga, unless it ends with <c>?</c>. Otherwise it gives null.
    /// </summary>
    public bool IsStrict => Format > FirstFormat;

    /// <summary>Whether its sagas keep the JSON of a rejection, and undos get a <see cref="SagaCause"/>.</summary>
    public bool HasCauses => Format > FirstFormat;

    /// <summary>The index of the pivot; -1 if there is none.</summary>
    public int Pivot { get; } =
        Steps
            .Select((step, index) => (step, index))
            .Where(at => at.step.Kind == SagaStepKind.Pivot)
            .Select(at => at.index)
            .FirstOrDefault(-1);

    /// <summary>Returns everything that is wrong with the definition, for its author. Empty if it is valid.</summary>
    public IReadOnlyList<string> FindProblems()
    {
        var problems = new List<string>();
        CheckName(Name, "name", problems);
        if (Version < 1)
            problems.Add($"version is {Version}; it must be at least 1");
        if (Deadline is { } deadline && (deadline <= TimeSpan.Zero || deadline > SagaLimits.MaxDeadline))
            problems.Add($"deadline is {deadline}; it must be positive and at most {SagaLimits.MaxDeadline}");
        if (Steps.Count is 0 or > SagaLimits.MaxSteps)
            problems.Add($"there are {Steps.Count} steps; use 1 to {SagaLimits.MaxSteps}");
        foreach (
            var twice in Steps.GroupBy(step => step.Name, StringComparer.Ordinal).Where(group => group.Count() > 1)
        )
            problems.Add($"two steps are called '{twice.Key}'");
        for (var i = 0; i < Steps.Count; i++)
            CheckStep(i, problems);
        return problems;
    }

    /// <summary>Whether a text is a valid name of a definition, a step or a saga.</summary>
    public static bool IsName(string? text, int maxLength) =>
        text is { Length: > 0 } && text.Length <= maxLength && !text.AsSpan().ContainsAnyExcept(NameCharacters);

    /// <summary>
    /// Whether a URL path can contain the name. Clients and servers remove <c>.</c> and <c>..</c> from paths (RFC 3986,
    /// section 5.2.4). New names must be reachable. Names that earlier versions have stored continue to work.
    /// </summary>
    public static bool IsReachable(string name) => name is not ("." or "..");

    /// <summary>Returns the names in the definition that no URL path can contain.</summary>
    public IReadOnlyList<string> FindUnreachable()
    {
        var named = new List<(string What, string? Name)> { ("its name", Name) };
        foreach (var step in Steps)
        {
            named.Add(("a step's name", step.Name));
            named.Add(($"step '{step.Name}': waitFor", step.WaitFor));
        }

        return
        [
            .. named
                .Where(each => each.Name is not null && !IsReachable(each.Name))
                .Select(each => $"{each.What} is '{each.Name}', which no URL path can contain"),
        ];
    }

    /// <summary>
    /// Returns the paths with syntax that no saga can read, such as <c>[*]</c>. A new definition must have none. Those
    /// that earlier versions have stored continue to work.
    /// </summary>
    public IReadOnlyList<string> FindUnsupportedPaths() =>
        [
            .. Steps.SelectMany(step =>
                SagaTemplate
                    .FindUnsupported(step.Input, IsStrict)
                    .Select(problem => $"step '{step.Name}': input: {problem}")
            ),
        ];

    /// <summary>
    /// Returns the first and last position of the steps that run in parallel with the one at <paramref name="index"/>.
    /// </summary>
    internal (int First, int Last) GroupOf(int index)
    {
        if (Steps[index].Group is not { } group)
            return (index, index);
        var (first, last) = (index, index);
        while (first > 0 && Steps[first - 1].Group == group)
            first--;
        while (last + 1 < Steps.Count && Steps[last + 1].Group == group)
            last++;
        return (first, last);
    }

    private void CheckStep(int index, List<string> problems)
    {
        var step = Steps[index];
        var where = $"step '{step.Name}'";
        CheckName(step.Name, "a step's name", problems);
        CheckName(step.Service, $"{where}: service", problems);
        CheckName(step.Action, $"{where}: action", problems);
        if (step.Compensation is not null)
            CheckName(step.Compensation, $"{where}: compensation", problems);
        if (step.Group is not null)
            CheckName(step.Group, $"{where}: group", problems);
        if (step.WaitFor is not null)
            CheckName(step.WaitFor, $"{where}: waitFor", problems);
        if (step.Timeout < SagaLimits.MinTimeout || step.Timeout > SagaLimits.MaxTimeout)
            problems.Add(
                $"{where}: timeout is {step.Timeout}; it must be {SagaLimits.MinTimeout} to {SagaLimits.MaxTimeout}"
            );
        CheckRetry(step.Retry, where, problems);
        if (step.After is { } after && (after <= TimeSpan.Zero || after > SagaLimits.MaxDeadline))
            problems.Add($"{where}: after is {after}; it must be positive and at most {SagaLimits.MaxDeadline}");
        if (step is { WaitFor: null, Condition: null, Kind: not SagaStepKind.Retriable } && step.After >= Deadline)
            problems.Add($"{where}: after is {step.After}, so the deadline would undo every saga before this step");
        CheckUndo(step, where, problems);
        if (index > 0 && step.Kind < Steps[index - 1].Kind)
            problems.Add(
                $"{where} is {SagaJson.NameOf(step.Kind)} but follows a {SagaJson.NameOf(Steps[index - 1].Kind)} one: "
                    + "compensatable steps come first, then at most one pivot, then retriable ones"
            );
        if (step.Kind == SagaStepKind.Pivot && index != Pivot)
            problems.Add($"{where} is a second pivot");
        if (step.Kind == SagaStepKind.Pivot && GroupOf(index) != (index, index))
            problems.Add($"{where} is the pivot and cannot share a group");
        if (
            step.Group is { } group
            && Enumerable.Range(0, GroupOf(index).First).Any(earlier => Steps[earlier].Group == group)
        )
            problems.Add($"{where}: the steps of group '{group}' must be neighbours");
        CheckPaths(step, [.. Steps.Take(GroupOf(index).First)], where, problems);
    }

    private void CheckPaths(SagaStep step, List<SagaStep> earlier, string where, List<string> problems)
    {
        var names = earlier.Select(before => before.Name).ToHashSet(StringComparer.Ordinal);
        foreach (var problem in SagaTemplate.FindProblems(step.Input, names, IsStrict))
            problems.Add($"{where}: input: {problem}");
        foreach (var problem in step.Condition?.FindProblems(names) ?? [])
            problems.Add($"{where}: if: {problem}");

        // The author of a condition may know that the input's values exist whenever the step runs.
        if (step.Condition is null)
            CheckCertain(SagaTemplate.Paths(step.Input, IsStrict), "input");
        else if (step.Condition is { Exists: null, Subject: { } subject })
            CheckCertain([subject], "if");

        void CheckCertain(IEnumerable<SagaPath> paths, string member)
        {
            foreach (var path in paths.Where(path => !path.IsOptional))
            {
                if (WhyUncertain(path, step, earlier) is { } why)
                    problems.Add($"{where}: {member}: '{path}' finds nothing if {why}; write '{path}?'");
            }
        }
    }

    /// <summary>Returns how the definition itself lets a saga come to a step without a path's value, or null.</summary>
    private static string? WhyUncertain(SagaPath path, SagaStep step, List<SagaStep> earlier)
    {
        var sources = earlier.FindAll(before => path.MayReadOutputOf(before.Name));
        if (sources is [{ Condition: not null } conditional])
            return $"step '{conditional.Name}' is left out";
        if (sources is [{ IsOptional: true } optional])
            return $"step '{optional.Name}' fails";
        var waits = earlier.Append(step).Where(each => each.WaitFor is { } signal && path.MayRead(signal)).ToList();
        return waits.Count > 0 && waits.TrueForAll(each => each.After is not null)
            ? $"the timer of step '{waits[0].Name}' ends before the signal comes"
            : null;
    }

    private static void CheckUndo(SagaStep step, string where, List<string> problems)
    {
        if (step is { Kind: SagaStepKind.Compensatable, Compensation: null, NeedsUndo: true })
            problems.Add($"{where} has no compensation; name one, write \"needsUndo\":false, or change its kind");
        if (step is { Kind: SagaStepKind.Retriable, Compensation: not null })
            problems.Add($"{where} is retriable, so its compensation would never be used; remove it");
        if (step is { NeedsUndo: false, Compensation: not null })
            problems.Add($"{where}: needsUndo is false, so its compensation would never be used; remove one of them");
        if (step is { NeedsUndo: false, Kind: not SagaStepKind.Compensatable })
            problems.Add($"{where}: needsUndo is only for steps before the pivot; remove it");
        if (step is { IsOptional: true, NeedsUndo: true, Kind: not SagaStepKind.Retriable })
            problems.Add(
                $"{where}: optional is only for a retriable step or one with \"needsUndo\":false, "
                    + "because a step that has failed may have had its effect"
            );
    }

    private static void CheckRetry(SagaRetry retry, string where, List<string> problems)
    {
        if (
            retry.ForwardAttempts is < 1 or > SagaLimits.MaxAttempts
            || retry.BackwardAttempts is < 1 or > SagaLimits.MaxAttempts
        )
            problems.Add($"{where}: attempts must be 1 to {SagaLimits.MaxAttempts}");
        if (
            retry.FirstPause < TimeSpan.Zero
            || retry.LongestPause < retry.FirstPause
            || retry.LongestPause > SagaLimits.MaxTimeout
        )
            problems.Add(
                $"{where}: pauses go from {retry.FirstPause} to {retry.LongestPause}; "
                    + $"they must not decrease, and be at most {SagaLimits.MaxTimeout}"
            );
        if (!double.IsFinite(retry.Factor) || retry.Factor is < 1 or > 10)
            problems.Add($"{where}: the factor of the pauses is {retry.Factor}; it must be 1 to 10");
    }

    private static void CheckName(string name, string what, List<string> problems)
    {
        if (!IsName(name, SagaLimits.MaxNameLength))
            problems.Add($"{what} is '{name}'; use 1 to {SagaLimits.MaxNameLength} of A-Z a-z 0-9 . _ -");
    }
}
