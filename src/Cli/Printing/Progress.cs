using System.Diagnostics;

namespace GrainDb.Cli.Printing;

/// <summary>One line of a terminal that shows how far long work has come. It disappears at the end.</summary>
internal sealed class Progress(TextWriter terminal) : IDisposable
{
    private const int BarWidth = 20;

    /// <summary>A line that wraps cannot be overwritten.</summary>
    private const int LineWidth = 79;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    private long? _shownAt;

    /// <param name="text">What is done so far.</param>
    /// <param name="fraction">From 0 to 1, for a bar; null if the whole is not known.</param>
    public void Show(string text, double? fraction = null)
    {
        if (_shownAt is { } last && Stopwatch.GetElapsedTime(last) < Interval)
            return;
        _shownAt = Stopwatch.GetTimestamp();
        if (fraction is >= 0 and <= 1)
            text = $"[{new string('#', (int)(fraction * BarWidth)), -BarWidth}] {fraction, 4:0%} {text}";
        terminal.Write($"\r{Shown.Cut(Shown.Line(text), LineWidth), -LineWidth}");
    }

    public void Dispose()
    {
        if (_shownAt is not null)
            terminal.Write($"\r{"", LineWidth}\r");
        _shownAt = null;
    }
}
