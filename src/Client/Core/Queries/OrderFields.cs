using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace GrainDb.Client.Core.Queries;

/// <summary>Builds the JSON of the fields of an order.</summary>
internal static class OrderFields
{
    /// <exception cref="NotSupportedException">The database cannot give the order that C# has.</exception>
    public static JsonObject Of(StoredPlace place)
    {
        if (RanksOf(place) is not { } ranks)
            return place.RequireOrder().ToField();
        var field = place.ToField();
        field["ranks"] = ranks;
        return field;
    }

    /// <summary>
    /// The number of each name that a writer can have stored for an enum. Null for any other type, for an enum that is
    /// stored as numbers, and for flags, whose combinations are too many to list.
    /// </summary>
    public static JsonObject? RanksOf(StoredPlace place)
    {
        var type = place.Shape.Plain;
        if (!type.IsEnum || place.Scalars.IsNumber || type.IsDefined(typeof(FlagsAttribute), inherit: false))
            return null;
        var ranks = new JsonObject();
        foreach (var name in Enum.GetNames(type))
        {
            var value = Enum.Parse(type, name);
            if (place.Scalars.Write(value, place.Source)?.GetValueKind() != JsonValueKind.String)
                return null;
            foreach (var form in place.Scalars.FormsOf(value, place.Source))
            {
                // A converter can write one text for several values. Then a read decides.
                if (form?.GetValueKind() == JsonValueKind.String)
                    Add((string)form!, place.Shape.TryRead(form.ToJsonString()) ?? value);
            }

            // A value with two names is written under only one of them, but read under both.
            if (value.Equals(place.Shape.TryRead($"\"{name}\"")))
                Add(name, value);
        }

        return ranks;

        void Add(string text, object value) => ranks[text] = Convert.ToDecimal(value, CultureInfo.InvariantCulture);
    }
}
