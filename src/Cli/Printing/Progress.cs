using System.Diagnostics;

namespace GrainDb.Cli.Printing;

/// <summary>One line of a terminal that shows how far long work has come. It disappears at the end.</summary>
internal sealed class Progress(TextWriter terminal) : IDisposable
{
    private const int BarWidth = 20;

    /// <summary>A line that wraps cannot be overwritten.</summary>
    private const int LineWidth = 79;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    /// <summary>Before this, the rate says too little about the time that remains.</summary>
    private static readonly TimeSpan FirstForecast = TimeSpan.FromSeconds(1);

    private long? _shownAt;

    /// <summary>The first fraction that it was given. Work can be under way before somebody watches it.</summary>
    private (long At, double Fraction)? _first;

    /// <summary>False if nobody sees it, so that finding the whole would be wasted.</summary>
    public bool IsShown => terminal != TextWriter.Null;

    /// <summary>For a caller that must ask before it builds its text, because it has very many steps.</summary>
    public bool IsDue => IsShown && (_shownAt is not { } last || Stopwatch.GetElapsedTime(last) >= Interval);

    /// <summary>
    /// The time that remains, if the rest goes as fast as the part so far; empty if that is not known.
    /// </summary>
    public static string Forecast(TimeSpan elapsed, double from, double to) =>
        elapsed < FirstForecast || to <= from
            ? ""
            : $", {Shown.Seconds(Math.Ceiling(elapsed.TotalSeconds * (1 - to) / (to - from)))} left";

    /// <param name="text">What is done so far.</param>
    /// <param name="fraction">From 0 to 1, for a bar; null if the whole is not known.</param>
    public void Show(string text, double? fraction = null)
    {
        if (!IsDue)
            return;
        _shownAt = Stopwatch.GetTimestamp();
        if (fraction is >= 0 and <= 1 and double done)
        {
            if (_first is not { } first || done < first.Fraction)
                _first = (_shownAt.Value, done);
            var (since, from) = _first.Value;
            var left = Forecast(Stopwatch.GetElapsedTime(since), from, done);
            text = $"[{new string('#', (int)(done * BarWidth)), -BarWidth}] {done, 4:0%} {text}{left}";
        }

        terminal.Write($"\r{Shown.Cut(Shown.Line(text), LineWidth), -LineWidth}");
    }

    public void Dispose()
    {
        if (_shownAt is not null)
            terminal.Write($"\r{"", LineWidth}\r");
        _shownAt = null;
    }
}
