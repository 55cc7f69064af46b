using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using System.Text.Json.Nodes;
using GrainDb.Client.Core.Values;
using static GrainDb.Client.Core.Queries.Conditions;

namespace GrainDb.Client.Core.Queries;

/// <summary>
/// A property that a query uses, and that a read computes. The database has it only in the values that were saved since
/// the class got it.
/// </summary>
/// <param name="Place">Where it is stored.</param>
/// <param name="OfBlank">
/// Its value in an object without any stored member. JSON of another class under the same prefix gives that too.
/// </param>
internal sealed record ComputedMember(StoredPlace Place, object? OfBlank)
{
    /// <summary>A default that no stored value equals.</summary>
    private const string Absent = "\0absent";

    private static readonly ConcurrentDictionary<PropertyInfo, bool> Askers = [];

    /// <summary>No trial could tell that, because <c>Due &lt; DateTime.Today</c> is the same all day.</summary>
    public static bool AsksClock(PropertyInfo property) =>
        Askers.GetOrAdd(property, static each =>
            ValueShape.Try(() =>
                MethodCode
                    .From([each.GetMethod!], called => Expressions.IsOfFramework(called.DeclaringType) ? [] : [called])
                    .Any(step =>
                        step.Operand
                            is MethodBase
                            {
                                Name: "get_Now" or "get_UtcNow" or "get_Today" or "GetUtcNow" or "GetLocalNow"
                            } clock
                        && Expressions.IsOfFramework(clock.DeclaringType)
                    )
            )
        );

    /// <summary>The condition for the values that lack it. In a list, no element has it.</summary>
    public JsonObject IsLacking() =>
        Place.List is null ? InAnyElement("eq") : Join("and", InAnyElement("eq"), Not(InAnyElement("ne")));

    /// <summary>
    /// Whether a query misjudges a value that lacks it. A serializer may leave out a default, which a query knows.
    /// </summary>
    public bool IsMissedIn(object value) =>
        Place
            .ValuesIn(value)
            .Any(each =>
                !Equals(each, Place.Missing[^1])
                && !Equals(each, OfBlank)
                && (each is not IEnumerable || StoredPlace.ItemsOf(each) is not [])
            );

    private JsonObject InAnyElement(string word)
    {
        var test = Place.ToField();
        var read = test["read"]!.AsObject();
        test.Remove("as");
        read.Remove("type");
        read.Remove("unset");
        read["defaults"] = new JsonArray([.. new JsonNode?[Place.Missing.Length - 1], Absent]);
        test[word] = Absent;
        for (var list = Place.List; list is not null; list = list.List)
            test = Any(list, test);
        return test;
    }
}
